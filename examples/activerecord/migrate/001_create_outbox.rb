# frozen_string_literal: true

require_relative '../outbox'

# A rollback keeps the tables, which may hold unsent messages.
class CreateOutbox < ActiveRecord::Migration[6.1]
  def up
    Outbox.install
  end
end
