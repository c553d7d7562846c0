using System.Text;
using System.Text.Unicode;
using OpSync.Codec.Primitives;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Primitives;

public class FileTextTests
{
    private const string Text = "{ \"name\": \"Gälö 闺 👩\" }\r\n";

    public static TheoryData<string, byte[]> Forms => new()
    {
        { "UTF-8", Encoding.UTF8.GetBytes(Text) },
        { "UTF-8 with a mark", [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(Text)] },
        { "UTF-16", Encoding.Unicode.GetBytes(Text) },
        { "UTF-16 with a mark", [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(Text)] },
        { "UTF-16 from the high byte on", Encoding.BigEndianUnicode.GetBytes(Text) },
        {
            "UTF-16 from the high byte on, with a mark",
            [.. Encoding.BigEndianUnicode.Preamble, .. Encoding.BigEndianUnicode.GetBytes(Text)]
        },
    };

    public static TheoryData<byte[], string> Others => new()
    {
        { Encoding.Latin1.GetBytes("a\nb\r\nDuë\n"), "not UTF-8, line 3" },
        { Encoding.Latin1.GetBytes("a\rb\rDuë\r"), "not UTF-8, line 3" },   // old Mac line ends
        { [.. "ok\n"u8, 0xe9, 0x97], "not UTF-8, line 2" },   // truncated inside a character
        {
            [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes("a\r\nb\n"), 0x00, 0xd8, (byte)'c', 0],
            "neither UTF-8 nor UTF-16, line 3"
        },
        { [.. Encoding.Unicode.Preamble, (byte)'a'], "neither UTF-8 nor UTF-16, line 1" },
        { [.. Encoding.UTF32.Preamble, .. Encoding.UTF32.GetBytes("a")], "neither UTF-8 nor UTF-16, line 1" },
    };

    [Theory]
    [MemberData(nameof(Forms))]
    public void Text_is_the_same_in_every_supported_encoding(string form, byte[] bytes)
    {
        Assert.True(FileText.TryRead(bytes, out ReadOnlyMemory<byte> text, out string? error), form + error);
        Assert.Equal(Text, Encoding.UTF8.GetString(text.Span));
    }

    [Theory]
    [MemberData(nameof(Others))]
    public void Unsupported_encoding_is_rejected_with_the_first_bad_line(byte[] bytes, string expected)
    {
        Assert.False(FileText.TryRead(bytes, out ReadOnlyMemory<byte> text, out string? error));
        Assert.Equal(expected, error);
        Assert.True(text.IsEmpty);
    }

    [Fact]
    public void Arbitrary_bytes_yield_valid_UTF8_or_an_error_message()
    {
        Random random = Seeds.Create(21);
        byte[][] starts = [[], [0xff, 0xfe], [0xfe, 0xff], [0xef, 0xbb, 0xbf], [(byte)'{', 0], [0, (byte)'{']];
        for (int i = 0; i < 20_000; i++)
        {
            byte[] bytes = [.. starts[random.Next(starts.Length)], .. random.NextBytes(random.Next(12))];
            bool isText = FileText.TryRead(bytes, out ReadOnlyMemory<byte> text, out string? error);
            Assert.True(isText == (error is null) && Utf8.IsValid(text.Span), Seeds.Describe(i));
        }
    }

    [Fact]
    public void Empty_and_single_byte_inputs_are_valid_text()
    {
        Assert.True(FileText.TryRead(default, out ReadOnlyMemory<byte> text, out _));
        Assert.True(text.IsEmpty);
        Assert.True(FileText.TryRead("7"u8.ToArray(), out text, out _));
        Assert.Equal("7"u8, text.Span);
    }
}
