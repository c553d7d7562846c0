using OpSync.Codec.Secp256k1;
using OpSync.TestKit;
using Xunit;

namespace OpSync.PeerKit;

/// <summary>Node keys that are the same in every run.</summary>
internal static class Keys
{
    /// <summary>The key of a secret in hex.</summary>
    public static NodeKey Read(string secret)
    {
        Assert.True(NodeKey.TryCreate(Convert.FromHexString(secret), out NodeKey? key));
        return key;
    }

    /// <summary>A key for each number.</summary>
    public static NodeKey Create(int number)
    {
        Assert.True(NodeKey.TryCreate(Seeds.Create(number).NextBytes(NodeKey.SecretSize), out NodeKey? key));
        return key;
    }
}
