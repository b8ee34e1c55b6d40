/*
# OpenEMR: a reminder on the day before each single appointment. The account needs SELECT on the two tables below.
# RECURRING APPOINTMENTS GET NO REMINDER. A series is one row, whose dates are in a rule that only PHP can read.
# Copy this file to /etc/onceward/jobs/visits.sql, and enter your database. See docs/administrators/other-software.md.
# It was tested on small tables of our own that have OpenEMR's column names, not on OpenEMR itself.
type = "mysql"
port = 3306
database = "openemr"
password = "file:openemr.password"

[reminders]
column = "Phone"
at_column = "Time"
before = "1d"
at = "10:00"
text = "#{Name}, see you at #{Time}."
*/

SELECT
  CONCAT_WS(' ', patient.fname, patient.lname) AS Name,
  patient.phone_cell AS Phone,
  DATE_FORMAT(TIMESTAMP(appointment.pc_eventDate, appointment.pc_startTime), '%Y-%m-%d %H:%i') AS Time
FROM openemr_postcalendar_events AS appointment
JOIN patient_data AS patient ON patient.pid = appointment.pc_pid
-- The row of a series has only its first date, which may have been moved or deleted.
WHERE appointment.pc_recurrtype = 0
  -- An all-day event has no time to remind of.
  AND appointment.pc_alldayevent = 0
  -- Cancelled, cancelled within 24 hours, and a request from the portal that is not confirmed yet.
  AND appointment.pc_apptstatus NOT IN ('x', '%', '^')
  AND appointment.pc_eventDate >= CURDATE()
  -- The patient's consent to texts. When it is withdrawn, the next run cancels the reminder.
  AND patient.hipaa_allowsms = 'YES'
  AND patient.phone_cell <> '';
