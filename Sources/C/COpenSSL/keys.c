#include "keys.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <openssl/param_build.h>

static EVP_PKEY *key_of(const OSSL_PARAM *parameters) {
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    if (context != NULL && EVP_PKEY_fromdata_init(context) == 1)
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_KEYPAIR, (OSSL_PARAM *)parameters);
    EVP_PKEY_CTX_free(context);
    return key;
}

/* The public key is computed here: older releases of OpenSSL 3 do not derive it from the private one. */
static EVP_PKEY *key_with(const EC_GROUP *group, const BIGNUM *scalar, EC_POINT *point) {
    uint8_t public_key[65];
    if (BN_is_zero(scalar) || BN_cmp(scalar, EC_GROUP_get0_order(group)) >= 0) return NULL;
    if (EC_POINT_mul(group, point, scalar, NULL, NULL, NULL) != 1) return NULL;
    size_t size =
        EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, public_key, sizeof public_key, NULL);
    OSSL_PARAM_BLD *builder = size == sizeof public_key ? OSSL_PARAM_BLD_new() : NULL;
    if (builder == NULL) return NULL;
    OSSL_PARAM *parameters = NULL;
    if (OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, public_key, size) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_PRIV_KEY, scalar) == 1)
        parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY *key = parameters == NULL ? NULL : key_of(parameters);
    OSSL_PARAM_free(parameters);
    OSSL_PARAM_BLD_free(builder);
    return key;
}

EVP_PKEY *covey_p256_key(const uint8_t scalar[32]) {
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    BIGNUM *number = BN_secure_new();
    EC_POINT *point = group == NULL ? NULL : EC_POINT_new(group);
    EVP_PKEY *key = NULL;
    if (point != NULL && number != NULL && BN_bin2bn(scalar, 32, number) != NULL) {
        BN_set_flags(number, BN_FLG_CONSTTIME);
        key = key_with(group, number, point);
    }
    EC_POINT_free(point);
    BN_clear_free(number);
    EC_GROUP_free(group);
    return key;
}
