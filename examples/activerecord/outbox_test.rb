# frozen_string_literal: true

ENV['DATABASE'] = ':memory:'
require 'minitest/autorun'
require_relative 'database'
require_relative 'outbox'

Outbox.install # in Rails: in test_helper.rb, and in `parallelize_setup`

# A test database has the real triggers and needs no agent.
class OutboxTest < Minitest::Test
  def test_a_repeat_returns_the_first_id
    first, other, repeat = %w[A B A].map { |key| Outbox.enqueue(key, 'ORDER', '010-1234-5678', "It's ready?") }
    assert_equal first, repeat
    refute_equal first, other
  end
end
