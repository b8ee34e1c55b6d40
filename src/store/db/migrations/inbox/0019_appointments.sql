ALTER TABLE sheet_row ADD COLUMN appointment TEXT;
