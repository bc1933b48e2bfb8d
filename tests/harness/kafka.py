"""Downloads Apache Kafka, and provides the configuration of a broker."""

import os

from harness import maven

VERSION = '3.9.2'
LOGGING = """log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.target=System.err
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d %p %c: %m%n
"""
CONFIG = """broker.id=%d
listeners=PLAINTEXT://127.0.0.1:%d
log.dirs=%s
zookeeper.connect=%s/kafka
offsets.topic.num.partitions=3
log.cleaner.dedupe.buffer.size=4194304
"""


def jars(directory: str) -> str:
    """Returns the directory of Kafka's jars, or '' if they are unavailable."""
    if 'KAFKA_JARS' in os.environ:
        return os.environ['KAFKA_JARS']
    return maven.jars(directory, 'org.apache.kafka:kafka_2.13:' + VERSION,
                      'org.apache.kafka:kafka-tools:' + VERSION,
                      'org.slf4j:slf4j-reload4j:1.7.36')
