-- The columns that examples/queries reads, with made-up rows. Only the numbers that end in 0001, 0002 and 0007 may get a text.
CREATE USER onceward_job@'127.0.0.1' IDENTIFIED BY 'A-LONG-PASSWORD';
GRANT SELECT ON shop.* TO onceward_job@'127.0.0.1';
SET sql_mode = '', time_zone = '+09:00';

CREATE TABLE g5_shop_order (
  od_id BIGINT, od_name TEXT, od_hp TEXT, od_status TEXT, od_delivery_company TEXT, od_invoice TEXT, od_time DATETIME, od_invoice_time DATETIME
);
INSERT INTO g5_shop_order VALUES
  (1, '김하늘', '010-2000-0001', '배송', '우체국', 'A1', NOW() - INTERVAL 90 DAY, NOW()),
  (2, '이바다', '010-2000-0002', '배송', '', '', NOW() - INTERVAL 9 DAY, '0000-00-00 00:00:00'),
  (3, '준비 중', '010-2000-0003', '준비', '', '', NOW(), '0000-00-00 00:00:00'),
  (4, '취소됨', '010-2000-0004', '취소', '우체국', 'A4', NOW(), NOW()),
  (5, '오래됨', '010-2000-0005', '완료', '우체국', 'A5', NOW() - INTERVAL 9 DAY, NOW() - INTERVAL 8 DAY),
  (6, '번호 없음', '', '배송', '우체국', 'A6', NOW(), NOW());
ALTER TABLE g5_shop_order ADD od_tel VARCHAR(20) NOT NULL DEFAULT '02-2000-0008';
UPDATE g5_shop_order SET od_tel = '010-2000-0009' WHERE od_id = 1;
INSERT INTO g5_shop_order VALUES (7, '박구름', '', '배송', '', '', NOW(), NOW(), '010-2000-0007');

CREATE TABLE wp_wc_orders (id BIGINT, type TEXT, status TEXT, date_created_gmt DATETIME);
CREATE TABLE wp_wc_order_operational_data (order_id BIGINT, date_completed_gmt DATETIME, order_key TEXT);
CREATE TABLE wp_wc_order_addresses (order_id BIGINT, address_type TEXT, first_name TEXT, phone TEXT);
INSERT INTO wp_wc_orders VALUES
  (1, 'shop_order', 'wc-completed', '2026-01-01'), (2, 'shop_order_refund', 'wc-completed', '2026-01-01'),
  (3, 'shop_order', 'wc-refunded', '2026-01-01'), (4, 'shop_order', 'wc-completed', '2026-01-01');
INSERT INTO wp_wc_order_operational_data (order_id, date_completed_gmt) VALUES
  (1, UTC_TIMESTAMP() - INTERVAL 71 HOUR), (2, UTC_TIMESTAMP()), (3, UTC_TIMESTAMP()), (4, UTC_TIMESTAMP() - INTERVAL 73 HOUR);
UPDATE wp_wc_order_operational_data SET order_key = CONCAT('wc_order_', order_id);
INSERT INTO wp_wc_order_addresses VALUES
  (1, 'shipping', 'Gift', '010-2000-0009'), (1, 'billing', 'Ann', '010-2000-0001'),
  (2, 'billing', 'Refund', '010-2000-0003'), (3, 'billing', 'Refunded', '010-2000-0004'), (4, 'billing', 'Old', '010-2000-0005');

CREATE TABLE ea_users (id INT, first_name TEXT, last_name TEXT, phone_number TEXT);
CREATE TABLE ea_appointments (id_users_customer INT, start_datetime DATETIME, status TEXT, is_unavailability TINYINT);
INSERT INTO ea_users VALUES
  (1, 'Ann', 'Lee', '010-2000-0001'), (2, 'Ben', NULL, '010-2000-0002'), (3, 'Cho', 'Min', '010-2000-0003'), (4, 'No', 'Number', NULL);
INSERT INTO ea_appointments VALUES
  (1, '2100-01-09 10:00', 'Booked', 0), (2, '2100-01-09 11:00', NULL, 0), (3, '2100-01-09 12:00', 'Draft', 0),
  (3, '2100-01-09 13:00', 'Cancelled', 0), (3, '2100-01-09 14:00', '', 1), (3, '2020-01-09 15:00', 'Booked', 0),
  (4, '2100-01-09 16:00', 'Booked', 0);

CREATE TABLE patient_data (pid BIGINT, fname TEXT, lname TEXT, phone_cell TEXT, hipaa_allowsms TEXT);
CREATE TABLE openemr_postcalendar_events (pc_pid VARCHAR(11), pc_eventDate DATE, pc_startTime TIME, pc_apptstatus TEXT, pc_recurrtype INT);
INSERT INTO patient_data VALUES
  (1, 'Ann', 'Lee', '010-2000-0001', 'YES'), (3, 'Cho', 'Min', '010-2000-0003', 'YES'), (4, 'No', 'Consent', '010-2000-0004', 'NO');
INSERT INTO openemr_postcalendar_events VALUES
  ('1', '2100-01-09', '10:30', '-', 0), ('3', '2100-01-09', '11:00', 'x', 0), ('3', '2100-01-09', '12:00', '%', 0),
  ('3', '2100-01-09', '13:00', '-', 1), ('4', '2100-01-09', '14:00', '-', 0), ('', '2100-01-09', '15:00', '-', 0);
ALTER TABLE openemr_postcalendar_events ADD pc_alldayevent INT NOT NULL DEFAULT 0;
INSERT INTO openemr_postcalendar_events VALUES ('3', '2100-01-10', '16:00', '^', 0, 0), ('3', '2100-01-11', '00:00', '-', 0, 1);
