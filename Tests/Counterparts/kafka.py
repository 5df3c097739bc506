"""The mock cluster of librdkafka. Prints its address. SIGUSR1 takes its broker down, and SIGUSR2 brings it back."""

import ctypes
import signal

signals = {signal.SIGUSR1, signal.SIGUSR2}
signal.pthread_sigmask(signal.SIG_BLOCK, signals)
kafka = ctypes.CDLL("librdkafka.so.1")
kafka.rd_kafka_new.restype = kafka.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
kafka.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
client = ctypes.c_void_p(kafka.rd_kafka_new(0, None, None, ctypes.c_size_t(0)))
cluster = ctypes.c_void_p(kafka.rd_kafka_mock_cluster_new(client, 1))
# Kafka lists no partitions of a forbidden topic. The mock would list four, and that crashes the clients of librdkafka 2.8.
kafka.rd_kafka_mock_topic_create(cluster, b"forbidden", 0, 1)
kafka.rd_kafka_mock_topic_set_error(cluster, b"forbidden", 29)  # TOPIC_AUTHORIZATION_FAILED
print("listening on", kafka.rd_kafka_mock_cluster_bootstraps(cluster).decode())
while True:
    state = "down" if signal.sigwait(signals) == signal.SIGUSR1 else "up"
    getattr(kafka, "rd_kafka_mock_broker_set_" + state)(cluster, 1)
    print("the broker is", state)
