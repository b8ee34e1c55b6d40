// Written by pin.py from commit 75d32d91. Never remove or change a line.
