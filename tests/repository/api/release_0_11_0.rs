// Written by pin.py from commit 41c77d30. Never remove or change a line.
