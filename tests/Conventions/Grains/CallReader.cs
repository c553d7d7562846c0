using System.Text.RegularExpressions;
using OpSync.Conventions.Sources;

namespace OpSync.Conventions.Grains;

/// <summary>Finds which grain calls which, by reading the source.</summary>
/// <remarks>
/// <code>
/// src/Contracts   IChainGrain GetChain(this IGrainFactory ...)    GetChain leads to IChainGrain
/// src/Grains      GrainFactory.GetChain(id).RangeMoved(...)       a call of the grain class in this file
///                                                                 or of each grain that uses the helper in this file
/// </code>
/// It reads code as this repository writes it and is no proof: a reference that travels through an untyped variable escapes it.
/// </remarks>
internal sealed partial class CallReader
{
    private readonly Dictionary<string, string> _getters;
    private readonly HashSet<string> _oneWay;
    private readonly SourceFile[] _files;
    private readonly ILookup<string, string> _grains;   // grain classes by file

    /// <param name="grains">The sources of src/Grains.</param>
    /// <param name="contracts">The sources of src/Contracts: how grains are found, and which methods are one-way.</param>
    public CallReader(IEnumerable<SourceFile> grains, IEnumerable<SourceFile> contracts)
    {
        SourceFile[] interfaces = [.. contracts];
        _getters = interfaces.SelectMany(static f => Getter().Matches(f.Code))
            .DistinctBy(static m => m.Groups[2].Value).ToDictionary(static m => m.Groups[2].Value, static m => m.Groups[1].Value);
        _oneWay = [.. interfaces.SelectMany(OneWayMethods)];
        _files = [.. grains];
        _grains = _files.SelectMany(static f => GrainClass().Matches(f.Code).Select(m => (f.Path, Name: m.Groups[1].Value)))
            .ToLookup(static f => f.Path, static f => f.Name);
    }

    /// <summary>The grain classes.</summary>
    public IEnumerable<string> Grains => _grains.SelectMany(static g => g).Distinct();

    /// <summary>All calls, those of helpers once for each grain that uses them.</summary>
    public IEnumerable<GrainCall> Calls => _files.SelectMany(CallsOf);

    /// <summary>Returns true if the called method is one-way.</summary>
    public bool IsOneWay(GrainCall call) => _oneWay.Contains($"{call.Target}.{call.Method}");

    private IEnumerable<GrainCall> CallsOf(SourceFile file)
    {
        (int Offset, string Target, string Method)[] calls = [.. References(file.Code)];
        if (calls.Length == 0) yield break;
        foreach (string owner in OwnersOf(file))
        {
            foreach ((int offset, string target, string method) in calls)
            {
                string where = $"{file.Path}:{file.LineOf(offset)}";
                yield return new GrainCall(where, owner, target, method, IsAwaited(file.Code, offset));
            }
        }
    }

    /// <summary>
    /// Returns the grains declared in a file, or else the grains that use its types, directly or through other helpers.
    /// </summary>
    private HashSet<string> OwnersOf(SourceFile file)
    {
        HashSet<string> owners = [];
        HashSet<SourceFile> seen = [file];
        Queue<SourceFile> open = new(seen);
        while (open.TryDequeue(out SourceFile? next))
        {
            if (_grains.Contains(next.Path))
            {
                owners.UnionWith(_grains[next.Path]);
                continue;
            }

            string names = string.Join('|', TypeName().Matches(next.Code).Select(static m => m.Groups[1].Value));
            if (names.Length == 0) continue;
            foreach (SourceFile user in _files.Where(f => Regex.IsMatch(f.Code, $@"\b(?:{names})\b")))
            {
                if (seen.Add(user)) open.Enqueue(user);
            }
        }

        return owners;
    }

    /// <summary>Finds where a file obtains grain references, and the calls on variables and members that hold one.</summary>
    private IEnumerable<(int Offset, string Target, string Method)> References(string code)
    {
        foreach (Match match in Get().Matches(code))
        {
            string name = match.Groups[1].Value;
            string? target = name == "GetGrain" ? match.Groups[2].Value : _getters.GetValueOrDefault(name);
            if (target is not null) yield return (match.Index, target, MethodAt(code, match.Index + match.Length - 1));
        }

        foreach (Match kept in Declared().Matches(code))
        {
            foreach (Match use in Regex.Matches(code, $@"(?<![\w<.]){kept.Groups[2].Value}(?!\w)"))
            {
                string method = use.Index == kept.Groups[2].Index ? "" : MethodAt(code, use.Index + use.Length);
                if (method.Length > 0) yield return (use.Index, kept.Groups[1].Value, method);
            }
        }
    }

    /// <summary>The member called after a name, or after the bracket that opens there.</summary>
    private static string MethodAt(string code, int at)
    {
        if (at < code.Length && code[at] == '(') at = CodeText.Closing(code, at) + 1;
        return MemberCall().Match(code, Math.Min(at, code.Length)).Groups[1].Value;
    }

    /// <summary>Returns whether there is an await between the start of the statement and the call.</summary>
    private static bool IsAwaited(string code, int offset)
    {
        int start = code.AsSpan(0, offset).LastIndexOfAny(";{}") + 1;
        return Await().IsMatch(code.AsSpan(start, offset - start));
    }

    /// <summary>Interface.Method for each method that carries the attribute.</summary>
    private static IEnumerable<string> OneWayMethods(SourceFile file)
    {
        foreach (Match type in GrainInterface().Matches(file.Code))
        {
            int open = file.Code.IndexOf('{', type.Index);
            if (open < 0) continue;
            string name = type.Groups[1].Value, body = file.Code[open..CodeText.Closing(file.Code, open)];
            foreach (Match method in OneWayMethod().Matches(body)) yield return $"{name}.{method.Groups[1].Value}";
        }
    }

    [GeneratedRegex(@"\bclass\s+(\w+Grain)\b")]
    private static partial Regex GrainClass();

    [GeneratedRegex(@"\b(?:class|struct|record)\s+(?:struct\s+|class\s+)?(\w+)")]
    private static partial Regex TypeName();

    [GeneratedRegex(@"\b(I\w+Grain)\s+(\w+)\s*\(\s*this\s+IGrainFactory\b")]
    private static partial Regex Getter();

    [GeneratedRegex(@"\.\s*(Get\w+)\s*(?:<\s*([\w.]+)\s*>)?\s*\(")]
    private static partial Regex Get();

    [GeneratedRegex(@"\b(I\w+Grain)\??\s+(\w+)\b")]
    private static partial Regex Declared();

    [GeneratedRegex(@"\binterface\s+(I\w+Grain)\b")]
    private static partial Regex GrainInterface();

    [GeneratedRegex(@"\[[^\]]*\bOneWay\b[^\]]*\]\s*(?:\[[^\]]*\]\s*)*(?:Task|ValueTask)\s+(\w+)\s*\(")]
    private static partial Regex OneWayMethod();

    [GeneratedRegex(@"\G\s*[?!]?\s*\.\s*(\w+)\s*\(")]
    private static partial Regex MemberCall();

    [GeneratedRegex(@"\bawait\b")]
    private static partial Regex Await();
}
