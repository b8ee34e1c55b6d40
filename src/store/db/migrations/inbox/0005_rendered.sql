-- What is sent, beside the producer's input. Waiting messages are rendered when they are claimed.
ALTER TABLE inbox ADD COLUMN rendered_payload TEXT;
ALTER TABLE inbox ADD COLUMN rendered_class TEXT;
ALTER TABLE inbox ADD COLUMN message_type TEXT;
