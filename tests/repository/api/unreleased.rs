// Written by pin.py --accept: public since the last release.
