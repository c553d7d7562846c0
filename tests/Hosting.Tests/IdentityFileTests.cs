using OpSync.Libp2p.Identity;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests;

public sealed class IdentityFileTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData(KeyType.Ed25519)]
    [InlineData(KeyType.Secp256k1)]
    public void Saved_identity_reloads_and_has_owner_only_permissions(KeyType type)
    {
        string path = _temp["key"];
        using PeerIdentity identity = PeerIdentity.Create(type);
        IdentityFile.Save(path, identity);

        Assert.True(PeerIdentity.TryLoad(path, out PeerIdentity? loaded, out _));
        using (loaded)
        {
            Assert.Equal(identity.Id, loaded.Id);
            Assert.True(identity.PublicKey.Verify("text"u8, loaded.Sign("text"u8)));
        }

        Assert.Equal([path], Directory.GetFiles(_temp.Path));
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
    }

    [Fact]
    public void Save_to_an_existing_file_throws_and_leaves_the_file_unchanged()
    {
        string path = _temp["key"];
        File.WriteAllText(path, "something of value");
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        Assert.Throws<IOException>(() => IdentityFile.Save(path, identity));
        Assert.Equal("something of value", File.ReadAllText(path));
        Assert.Equal([path], Directory.GetFiles(_temp.Path));
    }
}
