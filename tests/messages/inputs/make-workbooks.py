"""Writes the workbook fixtures with libraries other than the one that reads them. Needs openpyxl and xlwt."""

import datetime
import pathlib

import openpyxl
import xlwt

FILES = pathlib.Path(__file__).parent / "files"
DAY = datetime.date(2026, 12, 1)
# Workbook -> sheet -> cell address -> value.
WORKBOOKS = {
    "sheets": {
        "안내": {"A1": "수신거부 명단"},
        "11월": {"B3": "날짜", "C3": "휴대폰", "B4": DAY, "C4": 1000002001},
        "12월": {"A1": "010-0000-2002\n010-0000-2003", "A3": 821000002001},
    },
    "two-columns": {
        "명단": {
            "B2": "휴대폰", "C2": "보호자",
            "B3": "010-0000-2001", "C3": "010-0000-2002",
            "B7": "010-0000-200", "C7": "010-0000-2003",
        },
    },
    "far-corner": {"Sheet1": {"A1": "010-0000-2001", "IV65536": "Total"}},
}

for name, sheets in WORKBOOKS.items():
    xlsx, xls = openpyxl.Workbook(), xlwt.Workbook()
    xlsx.remove(xlsx.active)
    for title, cells in sheets.items():
        new, old = xlsx.create_sheet(title), xls.add_sheet(title)
        for address, value in cells.items():
            new[address] = value
            style = xlwt.easyxf(num_format_str="yyyy-mm-dd" if value == DAY else "General")
            old.write(new[address].row - 1, new[address].column - 1, value, style)
    xlsx.save(FILES / f"optout-{name}.xlsx")
    xls.save(str(FILES / f"optout-{name}.xls"))
