using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Cluster;

public sealed class DerivedIdentityTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    /// <summary>The key is the output of <c>openssl kdf</c> for HKDF with SHA-256.</summary>
    [Fact]
    public void Silo_without_a_key_derives_a_fixed_identity_and_writes_no_file()
    {
        File.WriteAllText(_temp["expected"], "76859e7640ff685f44624a6b8ed0503762b6c98acf161c7c7a33612506c8e858");
        using PeerIdentity expected = IdentityFile.Load(_temp["expected"]);

        Assert.Equal(expected.Id, IdOf("opsync-silo-0"));
        Assert.NotEqual(expected.Id, IdOf("other-silo-0"));
        Assert.Equal([_temp["expected"]], Directory.GetFileSystemEntries(_temp.Path));
    }

    [Theory]
    [InlineData(IdentityFile.DefaultName, false)]
    [InlineData("opsync-silo-0.key", true)]
    public void Existing_key_takes_precedence(string file, bool hasKeyDir)
    {
        using PeerIdentity existing = IdentityFile.LoadOrCreate(_temp[file]);

        Assert.Equal(existing.Id, IdOf("opsync-silo-0", hasKeyDir));
    }

    [Fact]
    public void Silo_that_the_key_directory_lacks_derives_its_identity() =>
        Assert.Equal(IdOf("opsync-silo-3"), IdOf("opsync-silo-3", hasKeyDir: true));

    [Fact]
    public void Unnamed_silos_of_one_host_get_different_identities()
    {
        PeerId first = IdOf(name: null);
        File.Delete(_temp[IdentityFile.DefaultName]);

        Assert.NotEqual(first, IdOf(name: null));
    }

    private PeerId IdOf(string? name, bool hasKeyDir = false)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db;Database=opsync", "test");
        values.AddText("dataDir", _temp.Path, "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        if (name is not null) values.AddText("cluster.siloName", name, "test");
        if (hasKeyDir) values.AddText("p2p.keyDir", _temp.Path, "test");
        using PeerIdentity identity = ServerHost.LoadIdentity(new ServiceConfigParser(values, Role.Silo).Parse()!);
        return identity.Id;
    }
}
