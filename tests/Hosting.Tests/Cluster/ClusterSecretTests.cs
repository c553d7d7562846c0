using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.TestKit;
using Orleans.Connections.Security;
using Xunit;

namespace OpSync.Hosting.Tests.Cluster;

/// <summary>Which roles need <c>cluster.secret</c>, and the keys that they derive from it.</summary>
public sealed class ClusterSecretTests : IDisposable
{
    private const string Unset = "${CLUSTER_SECRET_TESTS_UNSET}";

    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("", false)]
    [InlineData(Unset, false)]
    [InlineData("x", false)]
    [InlineData("0123456789012345678901234567890", false)]
    [InlineData("01234567890123456789012345678901", true)]
    public void Silos_need_a_secret_of_32_characters_and_so_do_gateways_without_certificates(string secret, bool isValid)
    {
        using Certificates certificates = new(_temp["tls"]);
        string plain = $""" "secret": "{secret}" """;
        string tls = plain + """, "tls": { "certificate": "tls/tls.crt", "key": "tls/tls.key", "ca": "tls/ca.crt" }""";
        string[] expected = isValid ? [] : ["cluster.secret"];

        Assert.Equal(expected, FindErrors(Role.Silo, plain));
        Assert.Equal(expected, FindErrors(Role.Silo, tls));
        Assert.Equal(expected, FindErrors(Role.Gateway, plain));
        Assert.Empty(FindErrors(Role.Gateway, tls));
        Assert.Empty(FindErrors(Role.Up, plain));
    }

    [Fact]
    public void Previous_secret_may_be_short_and_only_silos_need_its_variable()
    {
        Assert.Empty(FindErrors(Role.Silo, Secrets(ClusterSecrets.First, "x")));
        Assert.Equal(["cluster.previousSecret"], FindErrors(Role.Silo, Secrets(ClusterSecrets.First, Unset)));
        Assert.Empty(FindErrors(Role.Gateway, Secrets(ClusterSecrets.First, Unset)));
    }

    [Fact]
    public void Only_the_secret_encrypts_while_the_previous_one_and_the_key_directory_decrypt()
    {
        using PeerIdentity identity = IdentityFile.LoadOrCreate(_temp["opsync-silo-0.key"]);
        EncryptionKeys before = KeysOf(Secrets(ClusterSecrets.First, ""));

        EncryptionKeys after = KeysOf(
            Secrets(ClusterSecrets.Second, ClusterSecrets.First), """, "p2p": { "keyDir": "." }""");

        Assert.NotEqual(before.Current, after.Current);
        Assert.Equal([before.Current, identity.DeriveKey("opsync stored secrets")], after.Previous);
        Assert.Empty(KeysOf(Secrets(ClusterSecrets.First, ClusterSecrets.First)).Previous);

        EncryptionKeys KeysOf(string cluster, string more = "") =>
            EncryptionKeys.Of(Parse(Role.Silo, cluster, out _, more)!);
    }

    [Fact]
    public void Derived_credentials_accept_only_a_certificate_of_the_same_secret()
    {
        TlsOptions options = new();
        ClusterTls.Derive(ClusterSecrets.First).Configure(options);
        using X509Certificate2 same = DerivedTlsKey.CreateCertificate(ClusterSecrets.First);
        using X509Certificate2 other = DerivedTlsKey.CreateCertificate(ClusterSecrets.Second);
        using X509Chain chain = new();

        Assert.True(options.RemoteCertificateValidation!(same, chain, SslPolicyErrors.RemoteCertificateChainErrors));
        Assert.False(options.RemoteCertificateValidation(other, chain, SslPolicyErrors.None));
    }

    /// <summary>Later releases must derive the same key. The value was computed with <c>openssl</c>.</summary>
    [Fact]
    public void TLS_key_of_a_secret_is_fixed() =>
        Assert.Equal("782fb8a1241a2723", DerivedTlsKey.Fingerprint(ClusterSecrets.First));

    private static string Secrets(string secret, string previous) =>
        $""" "secret": "{secret}", "previousSecret": "{previous}" """;

    private string[] FindErrors(Role role, string cluster)
    {
        Parse(role, cluster, out SettingValues values);
        return [.. values.Problems.Select(static p => p.Path)];
    }

    private ServiceConfig? Parse(Role role, string cluster, out SettingValues values, string more = "")
    {
        File.WriteAllText(_temp["opsync.json"], $$"""
            { "postgres": "Host=db", "chains": [ { "network": "op-mainnet" } ],
              "cluster": { "siloName": "silo-0", {{cluster}} } {{more}} }
            """);
        values = new SettingValues();
        values.AddFile(_temp["opsync.json"]);
        return new ServiceConfigParser(values, role).Parse();
    }
}
