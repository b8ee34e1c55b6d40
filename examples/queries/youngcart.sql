/*
# Youngcart 5: a text for each order that has shipped. The account needs SELECT on g5_shop_order.
# Copy this file to /etc/onceward/jobs/shipped.sql, and enter your database. See docs/administrators/other-software.md.
# IF THIS FILE REPLACES AN EARLIER VERSION, follow "Change the keys" on that page. This query also finds old orders that
# have only od_tel, and they are then held for review.
# It was tested on small tables of our own that have Youngcart's column names, not on Youngcart itself.
type = "mysql"
port = 3306
database = "youngcart"
password = "file:youngcart.password"
time_zone = "Asia/Seoul"
*/

SELECT JSON_OBJECT(
  -- The order's number has its date and time, so a restored shop does not use it again.
  'dedup_key', CONCAT('SHIPPED:', od_id),
  'kind', 'SHIPPED',
  -- This is the buyer. The addressee has od_b_hp and od_b_name.
  'recipient', IF(od_hp <> '', od_hp, od_tel),
  -- A tracking number that is entered after the text was queued makes a second version, which is held.
  'payload', JSON_OBJECT('text', CONCAT(
    od_name, '님, 주문하신 상품을 발송했습니다.',
    IF(od_invoice = '', '', CONCAT('\n', od_delivery_company, ' ', od_invoice)))))
FROM g5_shop_order
-- The order form requires only od_tel, so some buyers enter their mobile number there.
WHERE (od_hp <> '' OR od_tel LIKE '01%')
  AND (
    od_status IN ('배송', '완료') AND od_invoice_time > NOW() - INTERVAL 3 DAY
    -- An order that is shipped from its detail page gets no od_invoice_time, so its own time sets the period.
    OR od_status = '배송' AND od_time > NOW() - INTERVAL 60 DAY
  );
