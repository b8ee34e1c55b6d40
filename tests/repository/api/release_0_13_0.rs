// Written by pin.py from commit 38780b88. Never remove or change a line.
