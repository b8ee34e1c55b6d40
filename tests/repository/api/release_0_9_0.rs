// Written by pin.py from commit dd9d6916. Never remove or change a line.
