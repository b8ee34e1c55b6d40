# frozen_string_literal: true

require 'active_support/time'

# In Rails, this belongs in db/migrate. ActiveRecord 6.1 drops AUTOINCREMENT when it changes or removes a column,
# so end such a migration with `change_column :onceward_log, :id, :primary_key`.
class CreateOncewardLog < ActiveRecord::Migration[6.1]
  def change
    create_table :onceward_log do |t|
      t.bigint :created_at_ms, :not_before_ms, :expires_at_ms
      t.text :dedup_key, :kind, :recipient, :action, :class
      t.json :payload
    end
  end
end

# In Rails, this belongs in app/models.
class OncewardLog < ActiveRecord::Base
  # Takes a Time, a Date (its start in Time.zone) or milliseconds. A plain integer column would store a Date as NULL.
  class Milliseconds < ActiveRecord::Type::BigInteger
    def cast(value)
      case value
      when nil, Integer, Float then value&.to_i
      when Date, Time, ActiveSupport::TimeWithZone then (value.in_time_zone.to_time.to_r * 1000).to_i
      else raise ArgumentError, "expected a time, a date or milliseconds, but got a #{value.class}"
      end
    end
  end

  self.table_name = 'onceward_log'
  attribute :created_at_ms, Milliseconds.new, default: -> { Time.now }
  attribute :not_before_ms, Milliseconds.new
  attribute :expires_at_ms, Milliseconds.new

  # An accessor for the column `class` would replace Ruby's own method, and crash the model.
  def self.instance_method_already_implemented?(name)
    name.to_s == 'class' || super
  end

  def message_class
    self[:class]
  end

  # Set this to 'ADVERTISING' in each advertisement.
  def message_class=(value)
    self[:class] = value
  end
end
