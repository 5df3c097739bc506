#pragma once
/* Libraries that are loaded when a driver, sink or command needs them, so that other boards need not have them. Each function
   returns NULL if its library is missing or too old. All may be called from any thread. */

#include <librdkafka/rdkafka.h>
#include <postgresql/libpq-fe.h>
#include <qrencode.h>

#include "bluez.h"
#include "modem.h"

#define COVEY_DECLARE(name) __typeof__(&name) name;

#define COVEY_PQ(F) \
    F(PQclear) F(PQconnectdbParams) F(PQconsumeInput) F(PQerrorMessage) F(PQfinish) F(PQflush) F(PQgetResult) \
    F(PQgetvalue) F(PQisBusy) F(PQntuples) F(PQputCopyData) F(PQputCopyEnd) F(PQresultErrorField) F(PQresultStatus) \
    F(PQsendQuery) F(PQsetNoticeProcessor) F(PQsetnonblocking) F(PQsocket) F(PQstatus)
struct covey_pq {
    COVEY_PQ(COVEY_DECLARE)
};
const struct covey_pq *covey_load_pq(void);

#define COVEY_KAFKA(F) \
    F(rd_kafka_conf_destroy) F(rd_kafka_conf_new) F(rd_kafka_conf_set) F(rd_kafka_conf_set_dr_msg_cb) \
    F(rd_kafka_conf_set_error_cb) F(rd_kafka_conf_set_log_cb) F(rd_kafka_conf_set_opaque) F(rd_kafka_destroy) \
    F(rd_kafka_err2str) F(rd_kafka_last_error) F(rd_kafka_metadata) F(rd_kafka_metadata_destroy) F(rd_kafka_new) \
    F(rd_kafka_poll) F(rd_kafka_produceva) F(rd_kafka_purge) F(rd_kafka_topic_destroy) F(rd_kafka_topic_new) \
    F(rd_kafka_error_code) F(rd_kafka_error_destroy)
struct covey_kafka {
    COVEY_KAFKA(COVEY_DECLARE)
};
const struct covey_kafka *covey_load_kafka(void);

#define COVEY_QRENCODE(F) F(QRcode_encodeString8bit) F(QRcode_free)
struct covey_qrencode {
    COVEY_QRENCODE(COVEY_DECLARE)
};
const struct covey_qrencode *covey_load_qrencode(void);
