// Written by pin.py from commit df0c2916. Never remove or change a line.
