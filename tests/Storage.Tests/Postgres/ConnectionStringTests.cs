using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.Storage.Postgres.ConnectionStrings;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

public sealed class ConnectionStringTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly Dictionary<string, string> _environment = [];

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("postgres://db.example", "Host=db.example")]
    [InlineData("postgres://db.example/app\n  \n", "Host=db.example;Database=app")]
    [InlineData(
        "postgresql://app:p%40ss;w@db.example:6432/app",
        "Host=db.example;Port=6432;Database=app;Username=app;Password='p@ss;w'")]
    [InlineData("postgresql://app:p@ss@[::1]:6432/app", "Host=::1;Port=6432;Database=app;Username=app;Password=p@ss")]
    [InlineData(
        "postgresql://a:1,b:2/app?target_session_attrs=read-write",
        "Host=a:1,b:2;Database=app;Target Session Attributes=read-write")]
    [InlineData("postgresql://%2Frun%2Fpostgresql/app", "Host=/run/postgresql;Database=app")]
    [InlineData("postgresql:///app?host=/run/postgresql&user=app", "Host=/run/postgresql;Database=app;Username=app")]
    [InlineData(
        "postgresql://a/?sslmode=verify-full&sslrootcert=/ca.crt&channel_binding=require&connect_timeout=3&search_path=one",
        "Host=a;SSL Mode=VerifyFull;Root Certificate=/ca.crt;Channel Binding=Require;Timeout=3;Search Path=one")]
    [InlineData("postgresql://a:/app", "Host=a;Database=app")]
    [InlineData("postgresql://a:,[::1]:2", "Host=a,[::1]:2")]
    [InlineData("postgresql://u:p@a:1/d?user=v&port=2&dbname=e", "Host=a;Port=2;Username=v;Password=p;Database=e")]
    [InlineData("postgresql://a?ssl=true", "Host=a;SSL Mode=Require")]
    [InlineData("postgresql://a?sslrootcert=system", "Host=a;SSL Mode=VerifyFull")]
    [InlineData("postgresql://a?keepalives=1&tcp_user_timeout=0", "Host=a;Tcp Keepalive=true")]
    [InlineData("postgresql://a?target_session_attrs=prefer-standby", "Host=a")]
    [InlineData("postgresql://a?sslmode=VerifyFull&maximum_pool_size=5", "Host=a;SSL Mode=VerifyFull;Maximum Pool Size=5")]
    [InlineData("host=a user=u password=p dbname=d port=1", "Host=a;Username=u;Password=p;Database=d;Port=1")]
    [InlineData(" host = a\r\n\tuser= u\n", "Host=a;Username=u")]
    [InlineData(@"host=a password='it\'s \\ ;'user=u\ v", """Host=a;Password="it's \ ;";Username=u v""")]
    [InlineData("password=p;q=r host=a", "Host=a;Password='p;q=r'")]
    [InlineData("host=a password='' dbname=x dbname=y", "Host=a;Database=y")]
    [InlineData("host=/run/postgresql sslmode=require keepalives_idle=5", "Host=/run/postgresql")]
    [InlineData("host=a,::1,c port=1,2,", "Host=a:1,[::1]:2,c")]
    [InlineData("host=a,b port=1 load_balance_hosts=random", "Host=a,b;Port=1;Load Balance Hosts=true")]
    [InlineData("host=a keepalives_idle=30", "Host=a;Tcp Keepalive Time=30;Tcp Keepalive Interval=75")]
    [InlineData("host=a keepalives_interval=5", "Host=a;Tcp Keepalive Time=7200;Tcp Keepalive Interval=5")]
    [InlineData("host=a keepalives=0 keepalives_idle=30", "Host=a;Tcp Keepalive=false")]
    [InlineData("host=a require_auth=!md5,!password", "Host=a;Require Auth=!MD5,!Password")]
    [InlineData("host=a requiressl=1 client_encoding=auto", "Host=a;SSL Mode=Require")]
    [InlineData("host=a fallback_application_name=f", "Host=a;Application Name=f")]
    [InlineData("host=a application_name=n fallback_application_name=f", "Host=a;Application Name=n")]
    public void Libpq_string_has_the_settings_of_its_Npgsql_equivalent(string text, string expected) =>
        AssertSettings(expected, Parse(text));

    [Theory]
    [InlineData("Host=a")]
    [InlineData("host=a:1")]
    [InlineData("host=a, b:2")]
    [InlineData("Server=::1; User Id=u; PWD=p;\n")]
    [InlineData("host=a;password=p user=q")]
    [InlineData("password=p host=b;host=a")]
    [InlineData("Host=a;Password='p;q=\"r';Port=")]
    [InlineData("Host=/run/my sockets;Username=CN=u,O=example")]
    [InlineData("options=-c password_encryption=md5 -c app.db_password=x;host=a")]
    public void Semicolon_form_means_what_it_means_to_Npgsql(string text) => AssertSettings(text, Parse(text));

    [Theory]
    [InlineData("postgresql://app:hunter2@/app", "has no host")]
    [InlineData("postgresql://app:hunter2/x@db.example/app", "'password'")]
    [InlineData("postgresql://app:hunter2?x@db.example/app", "percent-encode")]
    [InlineData("postgresql://app:hunter2/app", "'port'")]
    [InlineData("postgresql://app:hunter2@db.example:port/app", "'port'")]
    [InlineData("postgresql://app:hunter2@db.example:65536/app", "'port'")]
    [InlineData("postgresql://app:hunter2@a:x,b/app", "'host'")]
    [InlineData("postgresql://app:hunter2@db.example/app?nonsense=1", "'nonsense' is unknown")]
    [InlineData("postgresql://app:hunter2@a?ssl=false", "'ssl'")]
    [InlineData("postgresql://app:hunter2@a?sslmode=", "'sslmode'")]
    [InlineData("postgresql://app:hunter2@a?tcp_user_timeout=5000", "'tcp_user_timeout' is not supported")]
    [InlineData("postgresql://app:hunter2@a?target_session_attrs=read-write", "'target_session_attrs'")]
    [InlineData("postgresql://app:hunter2@a?sslrootcert=system&sslmode=require", "'sslrootcert=system'")]
    [InlineData("host=a password=hunter2 sslcrl=/crl.pem", "'sslcrl' is not supported")]
    [InlineData("host=a password=hunter2 sslmode=hunter2", "'sslmode'")]
    [InlineData("host=a password=hunter2 sslmode=verify-ca", "'sslrootcert'")]
    [InlineData("postgresql://app:hunter2@a?sslmode=verify-ca", "'sslrootcert'")]
    [InlineData("Host=a;Password=hunter2;SSL Mode=VerifyCA", "'sslrootcert'")]
    [InlineData("Host=a;Password=hunter2;SSL Mode=Require;Root Certificate=system", "'sslrootcert=system'")]
    [InlineData("host=a password=hunter2 sslmode=prefer sslnegotiation=direct", "'sslnegotiation=direct'")]
    [InlineData("host=a,b password=hunter2 port=1,2,3", "'port'")]
    [InlineData("host=a password='hunter2", "'password' has no closing quote")]
    [InlineData("host=a password=my hunter=2", "after 'password'")]
    [InlineData("host=a, user=u, password=hunter2", "'host' has an empty entry")]
    [InlineData("host=a,user=u,password=hunter2", "'host'")]
    [InlineData("host=a user= password=hunter2", "'user' contains a password")]
    [InlineData("Host=a\nUsername=u\nPassword=hunter2", "'host' contains a password")]
    [InlineData("Host=a;Username=u Password=hunter2", "'username' contains a password")]
    [InlineData("Host=a;Password=hunter2;Target Session Attributes=primary", "Target Session Attributes")]
    public void Invalid_string_is_rejected_with_the_name_of_the_parameter(string text, string expected)
    {
        DatabaseRefusedException refused = Assert.Throws<DatabaseRefusedException>(() => Parse(text));

        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Settings_that_Npgsql_cannot_combine_are_rejected_as_a_bad_connection_string()
    {
        PostgresOptions options = new() { ConnectionString = $"Host={_temp.Path};Minimum Pool Size=9;Maximum Pool Size=5" };

        DatabaseRefusedException refused = await Assert.ThrowsAsync<DatabaseRefusedException>(
            () => PostgresDatabase.OpenAsync(options, null, TestContext.Current.CancellationToken));

        Assert.Contains("Min Pool Size", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("db", SslMode.VerifyFull)]
    [InlineData("10.0.0.5", SslMode.VerifyFull)]
    [InlineData("localhost.example", SslMode.VerifyFull)]
    [InlineData("127.0.0.1.example", SslMode.VerifyFull)]
    [InlineData("localhost,db", SslMode.VerifyFull)]
    [InlineData("LocalHost", SslMode.Prefer)]
    [InlineData("127.0.0.2:5433,[::1]:5433,localhost:5434", SslMode.Prefer)]
    [InlineData("/run/postgresql", SslMode.Prefer)]
    public void Default_mode_is_verify_full_unless_every_host_is_local(string hosts, SslMode expected)
    {
        _environment["PGHOST"] = "localhost";
        string[] forms = [$"postgresql://{hosts.Replace("/", "%2F")}/d", $"host={hosts} dbname=d", $"Host={hosts};Database=d"];

        Assert.All(forms, text => Assert.Equal(expected, Parse(text).Settings.SslMode));
    }

    [Theory]
    [InlineData("disable", SslMode.Disable)]
    [InlineData("allow", SslMode.Allow)]
    [InlineData("prefer", SslMode.Prefer)]
    [InlineData("require", SslMode.VerifyCA)]
    [InlineData("verify-ca", SslMode.VerifyCA)]
    [InlineData("verify-full", SslMode.VerifyFull)]
    public void Explicit_mode_with_a_root_certificate_means_the_same_in_every_spelling(string mode, SslMode expected)
    {
        string root = _temp["ca.crt"];
        File.WriteAllText(root, "");
        string[] inString =
        [
            $"postgresql://a?sslrootcert={root}&sslmode={mode}", $"host=a sslrootcert={root} sslmode={mode}",
            $"Host=a;Root Certificate={root};SSL Mode={mode.Replace("-", "")}", $"Host=a;RootCertificate={root};SslMode={mode}",
        ];
        _environment["PGSSLMODE"] = mode == "disable" ? "verify-full" : "disable";
        Assert.All(inString, text => Assert.Equal(expected, Parse(text).Settings.SslMode));

        _environment["PGSSLMODE"] = mode;
        _environment["PGSSLROOTCERT"] = root;
        string[] withoutMode = ["postgresql://a", "host=a user=u", "Host=a;Username=u", "Host=localhost;Username=u"];
        Assert.All(withoutMode, text => Assert.Equal(expected, Parse(text).Settings.SslMode));
    }

    [Fact]
    public void Invalid_PGSSLMODE_is_rejected()
    {
        _environment["PGSSLMODE"] = "verify";

        DatabaseRefusedException refused = Assert.Throws<DatabaseRefusedException>(() => Parse("Host=localhost"));

        Assert.Contains("PGSSLMODE", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Clients_with_their_own_pool_get_the_default_mode()
    {
        string text = new PostgresOptions { ConnectionString = "Host=db;Database=opsync" }.CompleteConnectionString();

        Assert.Equal(SslMode.VerifyFull, new NpgsqlConnectionStringBuilder(text).SslMode);
    }

    [Theory]
    [InlineData("PGSSLROOTCERT", ".postgresql/root.crt")]
    [InlineData("HOME", "")]
    public void Root_certificate_of_the_environment_is_verified_and_conflicts_with_the_system_roots(string variable, string path)
    {
        const string url = "postgresql://a?sslmode=require";
        _environment[variable] = _temp[path];
        Assert.Equal(SslMode.Require, Parse(url).Settings.SslMode);

        Directory.CreateDirectory(_temp[".postgresql"]);
        File.WriteAllText(_temp[".postgresql/root.crt"], "");

        Assert.Equal(SslMode.VerifyCA, Parse(url).Settings.SslMode);
        DatabaseRefusedException refused =
            Assert.Throws<DatabaseRefusedException>(() => Parse("postgresql://a?sslrootcert=system"));
        Assert.Contains("'sslrootcert=system' is not supported", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("host=a password='one 1' sslpassword=two", new[] { "one 1", "two" })]
    [InlineData("Host=a;PWD=one", new[] { "one" })]
    [InlineData("postgres://u:o%6Ee@a", new[] { "postgres://u:o%6Ee@a", "one" })]
    [InlineData("Host=a Password=one", new[] { "Host=a Password=one" })]
    public void Secrets_are_the_passwords_or_all_of_an_invalid_string(string text, string[] expected) =>
        Assert.Equal(expected, PostgresConnectionString.SecretsOf(text));

    /// <summary>Compares the TLS mode only if the expected string has one. Other tests cover its default.</summary>
    private static void AssertSettings(string expected, PostgresConnectionString actual)
    {
        NpgsqlConnectionStringBuilder settings = new(expected);
        if (!settings.Keys.Contains("SSL Mode") && actual.Settings.SslMode == SslMode.VerifyFull)
            settings.SslMode = SslMode.VerifyFull;
        Assert.Equal(settings.ConnectionString.Split(';').Order(), actual.Settings.ConnectionString.Split(';').Order());
    }

    private PostgresConnectionString Parse(string text) =>
        PostgresConnectionString.Parse(text, name => _environment.GetValueOrDefault(name));
}
