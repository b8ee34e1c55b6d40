CREATE INDEX inbox_no_result ON inbox (destination, updated_at_ms) WHERE reason GLOB 'NO_RESULT:*';
