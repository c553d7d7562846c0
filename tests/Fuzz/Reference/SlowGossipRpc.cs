using System.Text;

namespace OpSync.Fuzz.Reference;

/// <summary>The content of a gossipsub frame as lines of text, part by part (gossipsub 1.0 to 1.2, "Protobuf").</summary>
internal sealed class SlowGossipRpc
{
    private const int ItemsMax = 1_024, IdsMax = 20_000, IdSizeMax = 20, TopicSizeMax = 128;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Lines in their order within each kind.</summary>
    public Dictionary<string, List<string>> Lines { get; } = [];

    /// <summary>Some part is not valid protobuf. The inside of a message does not count, because peers relay it.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>Some limit is exceeded.</summary>
    public bool IsTooMuch { get; private set; }

    public SlowGossipRpc(byte[] body)
    {
        foreach ((int field, byte[] part) in Parts(body))
        {
            if (field == 1) AddSubscription(Fields(part));
            if (field == 2) AddMessage(SlowProtobuf.LeadingFields(part));
            if (field != 3) continue;
            foreach ((int kind, byte[] item) in Parts(part).Where(p => p.Field <= 5)) AddControl(kind, Fields(item));
        }

        IsTooMuch |= Lines.Any(kind => kind.Value.Count > (kind.Key is "want" or "unwanted" ? IdsMax : ItemsMax));
    }

    private void AddSubscription(List<(int Field, int Wire, ulong Number, byte[] Bytes)> fields)
    {
        bool isOn = fields.LastOrDefault(f => f is { Field: 1, Wire: 0 }).Number != 0;
        if (Topic(fields, 2) is { } topic) Add("subscription", $"{topic} {isOn}");
    }

    private void AddMessage(List<(int Field, int Wire, ulong Number, byte[] Bytes)> fields)
    {
        byte[] data = fields.LastOrDefault(f => f is { Field: 2, Wire: 2 }).Bytes ?? [];
        bool isSigned = fields.Exists(f => f is { Field: 1 or 3 or 5 or 6, Wire: 2 });
        Add("message", $"{Topic(fields, 4)} {Convert.ToHexString(data)} {isSigned}");
    }

    private void AddControl(int kind, List<(int Field, int Wire, ulong Number, byte[] Bytes)> fields)
    {
        IEnumerable<string> ids = fields
            .Where(f => f.Field == (kind == 1 ? 2 : 1) && f.Wire == 2 && f.Bytes.Length is > 0 and <= IdSizeMax)
            .Select(f => Convert.ToHexStringLower(f.Bytes));
        string? topic = Topic(fields, 1);
        if (kind == 1 && topic is not null) Add("have", $"{topic} {string.Join(' ', ids)}");
        if (kind == 2) foreach (string id in ids) Add("want", id);
        if (kind == 3 && topic is not null) Add("graft", topic);
        if (kind == 4 && topic is not null)
            Add("prune", $"{topic} {Math.Min(3_600, fields.LastOrDefault(f => f is { Field: 3, Wire: 0 }).Number)}");
        if (kind == 5) foreach (string id in ids) Add("unwanted", id);
    }

    private void Add(string kind, string line)
    {
        if (!Lines.TryGetValue(kind, out List<string>? lines)) Lines.Add(kind, lines = []);
        lines.Add(line);
    }

    private IEnumerable<(int Field, byte[] Part)> Parts(byte[] message) =>
        Fields(message).Where(f => f.Wire == 2).Select(f => (f.Field, f.Bytes));

    private List<(int Field, int Wire, ulong Number, byte[] Bytes)> Fields(byte[] message)
    {
        var fields = SlowProtobuf.Fields(message, int.MaxValue);
        IsMalformed |= fields is null;
        return fields ?? [];
    }

    /// <summary>The last of a message's topics, or null if it cannot be one of ours.</summary>
    private static string? Topic(List<(int Field, int Wire, ulong Number, byte[] Bytes)> fields, int field)
    {
        byte[] name = fields.LastOrDefault(f => f.Field == field && f.Wire == 2).Bytes ?? [];
        if (name.Length is 0 or > TopicSizeMax) return null;
        try
        {
            return Utf8.GetString(name);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}
