#include "conf/new_cluster.h"

#include "tests/lib/settings.h"

TEST(test_a_new_cluster_gets_each_value_that_the_user_has_not_chosen)
{
    static const struct {
        const char *dcs;
        const char *own;
        const char *mode; /* NULL: the key is absent. */
        const char *strict_reads;
    } cases[] = {
  /* clang-format off */
        {"{}", "{}", "quorum", "true"},
        {"{synchronous_mode: null, strict_reads: null}", "{}", "quorum", "true"},
        {"{synchronous_mode: off}", "{}", "off", "true"},
        {"{strict_reads: false}", "{}", "quorum", "false"},
        {"{postgresql: {parameters: {Synchronous_Standby_Names: dr}}}", "{}", NULL, "true"},
        {"{}", "{parameters_primary: {synchronous_standby_names: dr}}", NULL, "true"},
        {"{}", "{parameters: {synchronous_standby_names: ''}}", "quorum", "true"},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        struct node *dcs = settings_parse(settings, cases[i].dcs);
        const struct node *own = settings_parse(settings, cases[i].own);

        assert_true(new_cluster_complete(&settings->tree, dcs, own, false));
        if (cases[i].mode == NULL) {
            assert_null(tree_get(dcs, "synchronous_mode"));
        } else {
            assert_string_equal(node_text(tree_get(dcs, "synchronous_mode")), cases[i].mode);
        }
        assert_string_equal(node_text(tree_get(dcs, "strict_reads")), cases[i].strict_reads);
        assert_false(new_cluster_complete(&settings->tree, dcs, own, false));
    }
}

TEST(test_it_signs_its_own_certificates_unless_tls_is_chosen_otherwise)
{
    static const struct {
        const char *dcs;
        const char *own;
        bool has_authority;
        const char *stored; /* "": the key is absent. */
    } cases[] = {
  /* clang-format off */
        {"{}", "{}", false, "true"},
        {"{}", "{}", true, ""},
        {"{self_signed_tls: false}", "{}", false, "false"},
        {"{postgresql: {parameters: {ssl: off}}}", "{}", false, ""},
        {"{}", "{parameters: {SSL: on}}", false, ""},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        struct node *dcs = settings_parse(settings, cases[i].dcs);
        const struct node *own = settings_parse(settings, cases[i].own);
        const char *stored;

        assert_true(new_cluster_complete(&settings->tree, dcs, own, cases[i].has_authority));
        stored = node_text(tree_get(dcs, "self_signed_tls"));
        assert_string_equal(stored == NULL ? "" : stored, cases[i].stored);
    }
}
