/*
# WooCommerce: a text for each completed order. The account needs SELECT on the three tables below.
# They are those of High-Performance Order Storage, with the prefix wp_. A shop that keeps its orders in wp_posts needs another query.
# Copy this file to /etc/onceward/jobs/completed.sql, and enter your database. See docs/administrators/other-software.md.
# It was tested on small tables of our own that have WooCommerce's column names, not on WooCommerce itself.
type = "mysql"
port = 3306
database = "wordpress"
password = "file:wordpress.password"
time_zone = "UTC" # the columns that end in _gmt are in UTC, wherever the shop is
*/

SELECT JSON_OBJECT(
  -- A restored shop uses its ids again, so the key also has a digest of the order's random key, which staff cannot edit.
  -- The digest keeps that key secret, because it opens the order to a guest.
  -- An order from an import or a plug-in can lack that key, and gets one when staff save it. Within three days of its completion,
  -- its text then goes again.
  'dedup_key', CONCAT('COMPLETED:', orders.id, ':', CONVERT(LEFT(SHA2(COALESCE(operations.order_key, ''), 256), 12) USING ascii)),
  'kind', 'COMPLETED',
  'recipient', address.phone,
  'payload', JSON_OBJECT('text', CONCAT(COALESCE(address.first_name, 'Hello'), ', your order ', orders.id, ' is on its way.')))
FROM wp_wc_orders AS orders
JOIN wp_wc_order_operational_data AS operations ON operations.order_id = orders.id
-- An order has two addresses. The shipping address can be somebody else's, as with a gift.
JOIN wp_wc_order_addresses AS address ON address.order_id = orders.id AND address.address_type = 'billing'
-- A refund is a completed row of this table too.
WHERE orders.type = 'shop_order'
  AND orders.status = 'wc-completed'
  AND operations.date_completed_gmt > UTC_TIMESTAMP() - INTERVAL 3 DAY
  AND address.phone <> '';
