// Written by pin.py from commit 07b8401a. Never remove or change a line.
