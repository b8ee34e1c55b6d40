/*
# Stops the advertising to each member for as long as her flag is no. The account needs SELECT on the table below.
# Copy this file to /etc/onceward/jobs/withdrawals.sql, and enter your database, table and columns. See docs/administrators/other-software.md.
type = "mysql"
port = 3306
database = "shop"
password = "file:shop.password"

[opt_outs]
class = "ADVERTISING" # "" blocks all messages
*/

SELECT phone AS Phone, sms_consent AS Consent FROM members;
