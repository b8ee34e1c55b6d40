-- Finds some of a key's conflicts and copies without reading the others, of which a job can insert thousands.
CREATE INDEX inbox_derived ON inbox (source, role, status, dedup_key) WHERE role IS NOT NULL;
