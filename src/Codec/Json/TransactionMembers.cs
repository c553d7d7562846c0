using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace OpSync.Codec.Json;

/// <summary>
/// The values of a JSON transaction, found in one pass over its members. <see cref="JsonElement"/> would search all members
/// again for each name. If a name occurs twice, the last value counts, as it does there.
/// </summary>
internal readonly struct TransactionMembers
{
    private const int Count = (int)TransactionField.IsSystemTx + 1;

    private static readonly string[] Names =
        Array.ConvertAll(Enum.GetNames<TransactionField>(), static name => char.ToLowerInvariant(name[0]) + name[1..]);

    private static readonly byte[][] Utf8Names = Array.ConvertAll(Names, static name => Encoding.UTF8.GetBytes(name));

    /// <summary>The indexes of the names that have each length.</summary>
    private static readonly int[][] ByLength =
    [
        .. Enumerable.Range(0, Names.Max(static name => name.Length) + 1)
            .Select(static length => Enumerable.Range(0, Count).Where(i => Names[i].Length == length).ToArray()),
    ];

    private readonly Values _values;

    /// <param name="json">A JSON object.</param>
    public TransactionMembers(JsonElement json)
    {
        foreach (JsonProperty member in json.EnumerateObject())
        {
            if (IndexOf(member) is >= 0 and var index) _values[index] = member.Value;
        }
    }

    /// <summary>The value of a field; undefined if it is missing.</summary>
    public JsonElement this[TransactionField field] => _values[(int)field];

    public static string NameOf(TransactionField field) => Names[(int)field];

    /// <summary>Returns true if the field is present and not null.</summary>
    public bool Has(TransactionField field) => this[field].ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null);

    private static int IndexOf(JsonProperty member)
    {
        ReadOnlySpan<byte> name = JsonMarshal.GetRawUtf8PropertyName(member);
        foreach (int index in name.Length < ByLength.Length ? ByLength[name.Length] : [])
        {
            if (name[0] == Utf8Names[index][0] && name.SequenceEqual(Utf8Names[index])) return index;
        }

        return name.Contains((byte)'\\') ? Array.IndexOf(Names, member.Name) : -1;
    }

    [InlineArray(Count)]
    private struct Values
    {
        private JsonElement _first;
    }
}
