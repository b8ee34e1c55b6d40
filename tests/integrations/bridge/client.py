"""An AMQP client that is independent of the bridge: client.py URL COMMAND QUEUE ARGUMENT"""

import sys

import pika


def declare(channel, queue, queue_type):
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": queue_type})


def publish(channel, queue, body):
    channel.confirm_delivery()
    channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2, message_id="event"), mandatory=True)


def inspect(channel, queue, times):
    """Receives and requeues a message repeatedly. Prints how often it was delivered."""
    deliveries = 0
    for delivery, _, _ in channel.consume(queue, inactivity_timeout=15):
        if delivery is None:
            break
        deliveries += 1
        if deliveries == int(times):
            break
        channel.basic_reject(delivery.delivery_tag, requeue=True)
    print(deliveries)


url, command, *arguments = sys.argv[1:]
with pika.BlockingConnection(pika.URLParameters(url)) as connection:
    {"declare": declare, "publish": publish, "inspect": inspect}[command](connection.channel(), *arguments)
