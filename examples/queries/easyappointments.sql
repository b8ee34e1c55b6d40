/*
# Easy!Appointments 1.6: a reminder on the day before each appointment. The account needs SELECT on the two tables below.
# Copy this file to /etc/onceward/jobs/visits.sql, and enter your database. See docs/administrators/other-software.md.
# It was tested on small tables of our own that have Easy!Appointments's column names, not on Easy!Appointments itself.
type = "mysql"
port = 3306
database = "easyappointments"
password = "file:easyappointments.password"

[reminders]
column = "Phone"
at_column = "Time"
before = "1d"
at = "10:00"
text = "#{Name}, see you at #{Time}."
*/

SELECT
  CONCAT_WS(' ', customer.first_name, customer.last_name) AS Name,
  customer.phone_number AS Phone,
  -- This is the provider's local time, which must be the agent's.
  DATE_FORMAT(appointment.start_datetime, '%Y-%m-%d %H:%i') AS Time
FROM ea_appointments AS appointment
JOIN ea_users AS customer ON customer.id = appointment.id_users_customer
WHERE appointment.is_unavailability = 0
  -- A draft is no booking yet. If you have renamed or translated these statuses, use your names.
  AND COALESCE(appointment.status, '') NOT IN ('Cancelled', 'Draft')
  AND appointment.start_datetime >= CURDATE()
  AND customer.phone_number <> '';
