using System.Security.Cryptography;
using System.Text;
using OpSync.Grains.Documents;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Documents that are encrypted in the database.</summary>
public sealed class SecretBoxTests
{
    private static readonly byte[] Json = """{"Url":"http://user:password@node:8551","JwtSecret":"AQID"}"""u8.ToArray();
    private static readonly byte[] First = RandomNumberGenerator.GetBytes(32), s_second = RandomNumberGenerator.GetBytes(32);

    [Fact]
    public void Document_survives_writes_with_many_wrong_keys_and_without_a_key_at_a_bounded_size()
    {
        byte[] stored = new SecretBox([First]).Encrypt("node/a", Json);
        for (int start = 1; start <= 100; start++)
        {
            SecretBox wrong = new(start % 10 == 0 ? [] : [RandomNumberGenerator.GetBytes(32)]);
            UnreadVersions unread = new();
            unread.Read(wrong, "node/a", stored);
            byte[] empty = "{}"u8.ToArray();
            stored = unread.AddTo(start % 10 == 0 ? empty : wrong.Encrypt("node/a", empty));

            Assert.Equal(Json, new UnreadVersions().Read(new SecretBox([First]), "node/a", stored));
            Assert.InRange(stored.Length, 1, 4_000);
        }
    }

    [Fact]
    public void Encrypted_document_hides_the_password_and_decrypts_only_with_its_grain_id_and_a_used_key()
    {
        byte[] stored = new SecretBox([First, s_second]).Encrypt("node/a", Json);
        Assert.DoesNotContain("password", Encoding.UTF8.GetString(stored), StringComparison.Ordinal);
        Assert.True(new SecretBox([s_second]).TryDecrypt("node/a", stored, out byte[]? json));
        Assert.Equal(Json, json);
        Assert.False(new SecretBox([s_second]).TryDecrypt("node/b", stored, out _));
        Assert.False(new SecretBox([RandomNumberGenerator.GetBytes(32)]).TryDecrypt("node/a", stored, out _));
        Assert.False(new SecretBox([]).TryDecrypt("node/a", stored, out _));
    }

    [Fact]
    public void Reencryption_moves_each_version_of_the_previous_key_and_retains_everything_else()
    {
        SecretBox previous = new([First]);
        SecretBox current = new([s_second]);
        SecretBox lost = new([new byte[32]]);
        byte[] publicPart = "{}"u8.ToArray();
        UnreadVersions unread = new();
        unread.Read(lost, "node/a", previous.Encrypt("node/a", Json));
        byte[] shadowed = unread.AddTo(lost.Encrypt("node/a", "{}"u8.ToArray(), publicPart));

        foreach (byte[] stored in (byte[][])[previous.Encrypt("node/a", Json, publicPart), shadowed])
        {
            byte[] moved = current.Reencrypt("node/a", stored, previous)!;

            Assert.Equal(Json, new UnreadVersions().Read(current, "node/a", moved));
            Assert.Equal(publicPart, SecretBox.FindPublicPart(moved));
            Assert.Null(new UnreadVersions().Read(previous, "node/a", moved));
            Assert.Null(current.Reencrypt("node/a", moved, previous));
        }

        Assert.True(lost.TryDecrypt("node/a", current.Reencrypt("node/a", shadowed, previous)!, out _));
        Assert.Null(current.Reencrypt("node/a", Json, previous));
    }

    [Fact]
    public void Unencrypted_document_of_an_older_version_is_read_and_encryption_without_keys_fails()
    {
        Assert.True(new SecretBox([First]).TryDecrypt("node/a", Json, out byte[]? json));
        Assert.Equal(Json, json);
        Assert.Throws<InvalidOperationException>(static () => new SecretBox([]).Encrypt("node/a", Json));
    }
}
