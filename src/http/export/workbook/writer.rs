//! Encodes rows as XLSX within Excel's limits. A full sheet continues on the next one, and an overlong text is cut.

use std::borrow::Cow;
use std::io::{self, Write};
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use rust_xlsxwriter::{ColNum, ExcelDateTime, Format, FormatAlign, IgnoreError, RowNum, Workbook, Worksheet, XlsxError};

use super::Cell;

/// The longest text in a cell, in UTF-16 code units.
const TEXT_MAX: usize = 32_767;
const CUT_NOTICE: &str = " [cut at Excel's limit; the CSV export has the full text]";
/// Excel's general format shows a number of this size in scientific notation.
const LONG_NUMBER: f64 = 1e11;
/// In characters. The narrowest column fits a time or a typical user ID.
const WIDTH_MIN: usize = 24;
const WIDTH_MAX: usize = 48;
/// Upper bounds of the XML around one cell, and of the XML for one escaped character, such as `_x001B_`.
const CELL_MARKUP_BYTES: u64 = 128;
const ESCAPE_BYTES: u64 = 7;

/// When a sheet is full.
#[derive(Clone, Copy)]
pub(super) struct SheetLimits {
    /// Includes the headings.
    pub rows: RowNum,
    pub xml_bytes: u64,
}

impl SheetLimits {
    /// A sheet of 4 GiB would need ZIP64, which some spreadsheet programs cannot read. The margin fits any row.
    pub(super) const EXCEL: SheetLimits = SheetLimits { rows: 1_048_576, xml_bytes: 4_000_000_000 };
}

/// A workbook that is being written. Each call returns the next bytes of the file.
pub(super) struct Writer {
    workbook: Workbook,
    output: Output,
    formats: Formats,
    title: &'static str,
    headings: Vec<String>,
    limits: SheetLimits,
    /// The number of rows in the last sheet.
    rows: RowNum,
    /// An upper bound of the size of the last sheet.
    xml_bytes: u64,
}

impl Writer {
    pub(super) fn start(title: &'static str, headings: Vec<String>, limits: SheetLimits) -> Result<Writer, XlsxError> {
        let output = Output::default();
        let mut workbook = Workbook::new();
        workbook.save_to_writer_start(output.clone())?;
        let mut writer = Writer { workbook, output, formats: Formats::new(), title, headings, limits, rows: 0, xml_bytes: 0 };
        writer.open_sheet()?;
        Ok(writer)
    }

    pub(super) fn append(&mut self, rows: impl Iterator<Item = Vec<Cell>>) -> Result<Bytes, XlsxError> {
        for row in rows {
            if self.rows >= self.limits.rows || self.xml_bytes >= self.limits.xml_bytes {
                self.close_sheet()?;
                self.open_sheet()?;
            }
            let sheet = last_sheet(&mut self.workbook);
            for (cell, column) in row.iter().zip(0..) {
                self.formats.write(sheet, self.rows, column, cell)?;
                self.xml_bytes += xml_bytes_max(cell);
            }
            self.rows += 1;
        }
        Ok(self.output.take())
    }

    pub(super) fn finish(mut self) -> Result<Bytes, XlsxError> {
        self.close_sheet()?;
        let sheets = self.workbook.worksheets_mut();
        let count = sheets.len();
        for (sheet, number) in sheets.iter_mut().zip(1..) {
            sheet.set_name(if count == 1 { self.title.to_owned() } else { format!("{} {number} of {count}", self.title) })?;
        }
        self.workbook.save_to_writer_finish()?;
        Ok(self.output.take())
    }

    fn open_sheet(&mut self) -> Result<(), XlsxError> {
        let sheet = self.workbook.add_worksheet_with_streaming()?;
        sheet.set_freeze_panes(1, 0)?;
        for (heading, column) in self.headings.iter().zip(0..) {
            sheet.set_column_width(column, heading.chars().count().clamp(WIDTH_MIN, WIDTH_MAX) as f64)?;
            sheet.write_string_with_format(0, column, within_limit(heading), &self.formats.heading)?;
        }
        self.rows = 1;
        self.xml_bytes = 0;
        Ok(())
    }

    fn close_sheet(&mut self) -> Result<(), XlsxError> {
        let last_row = self.rows - 1;
        let last_column = ColNum::try_from(self.headings.len() - 1).map_err(|_| XlsxError::RowColumnLimitError)?;
        let sheet = last_sheet(&mut self.workbook);
        sheet.autofilter(0, 0, last_row, last_column)?;
        // Otherwise Excel offers to convert IDs and phone numbers to numbers.
        sheet.ignore_error_range(0, 0, last_row, last_column, IgnoreError::NumberStoredAsText)?;
        Ok(())
    }
}

fn last_sheet(workbook: &mut Workbook) -> &mut Worksheet {
    workbook.worksheets_mut().last_mut().expect("a writer starts with a sheet")
}

/// The format of each kind of cell.
struct Formats {
    heading: Format,
    /// With the format `@`, a text stays text after the user has edited its cell.
    text: Format,
    /// Excel shows line breaks only in a cell that wraps.
    lines: Format,
    time: Format,
    whole_number: Format,
    general: Format,
}

impl Formats {
    fn new() -> Formats {
        let general = Format::new().set_align(FormatAlign::Top);
        let text = general.clone().set_num_format("@");
        Formats {
            heading: text.clone().set_bold().set_text_wrap(),
            lines: text.clone().set_text_wrap(),
            time: general.clone().set_num_format("yyyy-mm-dd hh:mm:ss"),
            whole_number: general.clone().set_num_format("0"),
            text,
            general,
        }
    }

    fn write(&self, sheet: &mut Worksheet, row: RowNum, column: ColNum, cell: &Cell) -> Result<(), XlsxError> {
        match cell {
            Cell::Empty => return Ok(()),
            Cell::Text(text) if text.is_empty() => return Ok(()),
            Cell::Text(text) => {
                let format = if text.contains('\n') { &self.lines } else { &self.text };
                sheet.write_string_with_format(row, column, within_limit(text), format)?
            }
            Cell::Number(number) => {
                let is_long = number.abs() >= LONG_NUMBER && number.fract() == 0.0;
                sheet.write_number_with_format(row, column, *number, if is_long { &self.whole_number } else { &self.general })?
            }
            Cell::Flag(flag) => sheet.write_boolean_with_format(row, column, *flag, &self.general)?,
            Cell::Time(ms) => {
                let time = ExcelDateTime::from_timestamp((ms / 1_000).cast_signed())?;
                sheet.write_datetime_with_format(row, column, time, &self.time)?
            }
        };
        Ok(())
    }
}

/// Cuts a text that a cell cannot hold, and ends it with [`CUT_NOTICE`].
fn within_limit(text: &str) -> Cow<'_, str> {
    if text.len() <= TEXT_MAX || text.encode_utf16().count() <= TEXT_MAX {
        return Cow::Borrowed(text);
    }
    let mut length = CUT_NOTICE.len();
    let kept = text.chars().take_while(|c| {
        length += c.len_utf16();
        length <= TEXT_MAX
    });
    kept.chain(CUT_NOTICE.chars()).collect()
}

fn xml_bytes_max(cell: &Cell) -> u64 {
    let Cell::Text(text) = cell else { return CELL_MARKUP_BYTES };
    let escaped = text.chars().filter(|c| matches!(c, '\0'..='\x1f' | '&' | '<' | '>' | '_' | '\u{fffe}' | '\u{ffff}')).count();
    CELL_MARKUP_BYTES + text.len() as u64 + escaped as u64 * ESCAPE_BYTES
}

/// The bytes that the library has written and that are not sent yet. The library owns one of the clones.
#[derive(Clone, Default)]
struct Output(Arc<Mutex<Vec<u8>>>);

impl Output {
    fn take(&self) -> Bytes {
        std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner)).into()
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
