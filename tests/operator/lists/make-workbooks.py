"""Writes the workbooks in files/. Needs openpyxl, xlsxwriter and xlwt."""

from datetime import datetime, time
from pathlib import Path

import openpyxl
import xlsxwriter
import xlwt

FOLDER = Path(__file__).parent / "files"
VISIT = datetime.fromisoformat("2027-01-05 14:30")
SHORT_DATE = "mm-dd-yy"  # built-in format 14
CASES = [
    (VISIT, SHORT_DATE, "2027-01-05"),
    (VISIT, 'm"월" d"일"', "1월 5일"),
    (VISIT, "m월 d일 h시 mm분", "1월 5일 14시 30분"),
    (VISIT, r'yyyy"년"\ m"월"\ d"일";@', "2027년 1월 5일"),
    (VISIT, r"mm\/dd\(aaa\)", "01/05(화)"),
    (VISIT, "yyyy.mm.dd", "2027.01.05"),
    (VISIT, "m/d", "1/5"),
    (VISIT, r"[$-F800]dddd\,\ mmmm\ dd\,\ yyyy", "2027년 1월 5일 화요일"),
    (VISIT, r"[$-412]AM/PM\ h:mm;@", "오후 2:30"),
    (VISIT, '[$-ko-KR]AM/PM h"시" mm"분"', "오후 2시 30분"),
    (VISIT, "ddd, d mmm yyyy", "Tue, 5 Jan 2027"),
    (VISIT, "YYYY-MM-DD HH:MM:SS", "2027-01-05 14:30:00"),
    (time(9, 5), "h:mm AM/PM", "9:05 AM"),
    (0.416666666666, "hh:mm", "10:00"),
    (12000, '#,##0"원"', "12,000원"),
    (12000, "[$₩-412]#,##0", "₩12,000"),
    (1234567, r'_-* #,##0_-;\-* #,##0_-;_-* "-"_-;_-@_-', "1,234,567"),
    (-12.5, "0.00", "-12.50"),
    (0.15, "0%", "15%"),
    (42, "00000", "00042"),
    (0.1 + 0.2, "General", "0.3"),
    (202701050001, "General", "202701050001"),
    ("고객", '@"님"', "고객님"),
    (True, "General", "TRUE"),
    ("hidden", "General", "left out"),
]
HIDDEN_ROW = len(CASES)
SHEETS = ["old", "예약 & 안내"]  # the first is hidden


def cells():
    for column, heading in enumerate(["Phone", "Value", "Expected"]):
        yield 0, column, heading, "General"
    for row, (value, code, expected) in enumerate(CASES, 1):
        yield row, 0, 1020000000 + row, r"000\-0000\-0000"
        yield row, 1, value, code
        yield row, 2, expected, "@"


def with_openpyxl(name, iso_dates):
    book = openpyxl.Workbook(iso_dates=iso_dates)
    for title in SHEETS:
        sheet = book.create_sheet(title)
        for row, column, value, code in cells():
            sheet.cell(row + 1, column + 1, value).number_format = code
    sheet.row_dimensions[HIDDEN_ROW + 1].hidden = True
    book[SHEETS[0]].sheet_state = "hidden"
    book.save(FOLDER / name)


def with_xlsxwriter(name, date_1904):
    with xlsxwriter.Workbook(FOLDER / name, {"date_1904": date_1904}) as book:
        for title in SHEETS:
            sheet = book.add_worksheet(title)
            for row, column, value, code in cells():
                style = {"num_format": 14 if code == SHORT_DATE else code}
                sheet.write(row, column, value, book.add_format(style))
        sheet.set_row(HIDDEN_ROW, options={"hidden": True})
        sheet.activate()
        book.worksheets()[0].hide()


def with_xlwt(name):
    book = xlwt.Workbook()
    for title in SHEETS:
        sheet = book.add_sheet(title)
        for row, column, value, code in cells():
            style = xlwt.easyxf(num_format_str="M/D/YY" if code == SHORT_DATE else code)
            sheet.write(row, column, value, style)
    sheet.row(HIDDEN_ROW).hidden = True
    book.get_sheet(0).visibility = 1
    book.save(FOLDER / name)


with_openpyxl("openpyxl.xlsx", iso_dates=False)
with_openpyxl("openpyxl-iso.xlsx", iso_dates=True)
with_xlsxwriter("xlsxwriter.xlsx", date_1904=False)
with_xlsxwriter("xlsxwriter-1904.xlsx", date_1904=True)
with_xlwt("xlwt.xls")
