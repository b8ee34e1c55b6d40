CREATE TRIGGER IF NOT EXISTS outbox_status BEFORE UPDATE OF status, message_id ON outbox
WHEN (OLD.status = 'PUBLISHING' OR OLD.status = 'PUBLISHED') AND (NEW.status IS NOT OLD.status OR NEW.message_id IS NOT OLD.message_id)
 AND NOT EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'writing') AND EXISTS (SELECT 1 FROM outbox_meta WHERE key = 'served_by')
BEGIN
  SELECT RAISE(ABORT, 'onceward: the agent has this message already; insert into outbox_request to cancel it');
END;
