using Npgsql;
using OpSync.Storage.Postgres;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

public sealed class PostgresUrlTests
{
    [Theory]
    [InlineData("postgres://db.example", "Host=db.example")]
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
    public void Url_has_the_settings_of_its_connection_string(string url, string expected) => Assert.Equal(
        new NpgsqlConnectionStringBuilder(expected).ConnectionString.Split(';').Order(),
        new PostgresOptions { ConnectionString = url }.Parse().ConnectionString.Split(';').Order());

    [Theory]
    [InlineData("postgresql://app:hunter2@/app")]
    [InlineData("postgresql://app:hunter2/x@db.example/app")]
    [InlineData("postgresql://app:hunter2?x@db.example/app")]
    [InlineData("postgresql://app:hunter2@db.example:port/app")]
    [InlineData("postgresql://app:hunter2@db.example/app?nonsense=1")]
    public void Invalid_url_is_rejected_without_echoing_it(string url)
    {
        DatabaseRefusedException refused = Assert.Throws<DatabaseRefusedException>(
            () => new PostgresOptions { ConnectionString = url }.CheckConnectionString());
        Assert.DoesNotContain("hunter2", refused.ToString(), StringComparison.Ordinal);
    }
}
