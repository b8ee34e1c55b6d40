//! A producer that returns only after all in-sync replicas have the records.

use std::sync::mpsc::{Sender, channel};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::message::OwnedHeaders;
use rdkafka::producer::{BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext};
use rdkafka::util::Timeout;
use rdkafka::{ClientConfig, ClientContext};

use crate::properties::Properties;

pub struct Outgoing<'a> {
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: OwnedHeaders,
}

pub struct Publisher {
    pub topic: String,
    config: ClientConfig,
    /// Created on demand, and again after a failure, since some errors disable an idempotent
    /// producer for good.
    producer: Option<BaseProducer<Acknowledgements>>,
}

impl Publisher {
    pub fn new(properties: &Properties, topic: String) -> Self {
        Self {
            topic,
            config: properties.producer(),
            producer: None,
        }
    }

    /// Creates the producer now, to find unusable settings before the first record.
    pub fn start(&mut self) -> KafkaResult<()> {
        self.publish([])
    }

    /// Publishes records, and waits for all acknowledgements. After an error, any of the records
    /// may have been written.
    pub fn publish<'a>(
        &mut self,
        records: impl IntoIterator<Item = Outgoing<'a>>,
    ) -> KafkaResult<()> {
        let producer = match self.producer.take() {
            Some(producer) => producer,
            None => self.config.create_with_context(Acknowledgements)?,
        };

        let (sender, outcomes) = channel();
        let queued = self.enqueue(&producer, records, &sender);
        producer.flush(Timeout::Never)?; // bounded by message.timeout.ms
        for _ in 0..queued? {
            outcomes.try_recv().map_err(|_| KafkaError::Canceled)??;
        }

        self.producer = Some(producer);
        Ok(())
    }

    /// Adds records to the producer's queue, and returns their number. Each outcome goes to
    /// `sender`.
    fn enqueue<'a>(
        &self,
        producer: &BaseProducer<Acknowledgements>,
        records: impl IntoIterator<Item = Outgoing<'a>>,
        sender: &Sender<KafkaResult<()>>,
    ) -> KafkaResult<usize> {
        let mut count = 0;
        for outgoing in records {
            let empty = BaseRecord::with_opaque_to(&self.topic, Box::new(sender.clone()));
            let record = BaseRecord {
                key: outgoing.key,
                payload: outgoing.value,
                headers: Some(outgoing.headers),
                ..empty
            };
            producer.send(record).map_err(|(error, _)| error)?;
            count += 1;
        }
        Ok(count)
    }
}

struct Acknowledgements;

impl ClientContext for Acknowledgements {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, text: &str) {
        eprintln!("librdkafka producer: {text}");
    }
}

impl ProducerContext for Acknowledgements {
    type DeliveryOpaque = Box<Sender<KafkaResult<()>>>;

    fn delivery(&self, result: &DeliveryResult<'_>, outcomes: Self::DeliveryOpaque) {
        let outcome = match result {
            Ok(_) => Ok(()),
            Err((error, _)) => Err(error.clone()),
        };

        // The receiver is gone if `publish` has already failed.
        let _ = outcomes.send(outcome);
    }
}
