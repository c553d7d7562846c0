using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using Xunit;

namespace OpSync.Hosting.Tests;

/// <summary>The key that encrypts stored secrets is the same for all silos of a cluster and differs between clusters.</summary>
public sealed class SecretKeysTests
{
    [Fact]
    public void Silos_with_the_same_secret_derive_the_same_key()
    {
        byte[] first = Assert.Single(Keys("a long random text")), second = Assert.Single(Keys("a long random text"));
        Assert.Equal(first, second);
        Assert.NotEqual(first, Assert.Single(Keys("another one")));
        Assert.Empty(Keys(null));
    }

    private static IReadOnlyList<byte[]> Keys(string? secret)
    {
        using PeerIdentity own = PeerIdentity.Create(KeyType.Secp256k1);
        return IdentityFile.SecretKeys(Role.Silo, keyDir: null, secret, own);
    }
}
