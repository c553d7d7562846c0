using System.Globalization;
using System.Reflection;

namespace OpSync.Grains.Tests.Rules;

/// <summary>
/// Describes the contract between silos and gateways of different versions: the member IDs and types of each message, the methods
/// of each grain interface, and the values of each enum. Each line has a subject and its value.
/// </summary>
internal static class ContractRecord
{
    /// <summary>Separator between a line's subject and value.</summary>
    private const string Is = " = ";

    /// <summary>Prefix of a line for a removed member whose ID or name must not be reused.</summary>
    private const string Retired = "retired ";

    /// <summary>Returns the sorted contract lines of an application's types.</summary>
    public static string[] Of(IEnumerable<Type> types)
    {
        SortedSet<string> lines = new(StringComparer.Ordinal);
        foreach (Type type in types)
        {
            if (IsSerialized(type)) Add(lines, type, MembersOf(type));
            else if (IsGrainInterface(type)) Add(lines, type, type.GetMethods().Select(m => (AliasOf(m) ?? m.Name, Call(m))));
            else if (type is { IsEnum: true, IsPublic: true }) Add(lines, type, ValuesOf(type));
        }

        return [.. lines];
    }

    /// <summary>Returns the breaking changes relative to the recorded contract.</summary>
    public static IEnumerable<string> Breaks(IEnumerable<string> recorded, IReadOnlyCollection<string> now)
    {
        Dictionary<string, string> present = now.ToDictionary(Subject);
        foreach (string line in recorded)
        {
            if (line.StartsWith(Retired, StringComparison.Ordinal))
            {
                if (present.ContainsKey(Subject(line[Retired.Length..])))
                    yield return $"{line[Retired.Length..]}: is in use again.";
            }
            else if (!present.TryGetValue(Subject(line), out string? found)) yield return $"{line}: is gone.";
            else if (found != line) yield return $"{line}: changed to {found}.";
        }
    }

    /// <summary>Returns the lines that are not recorded yet.</summary>
    public static string[] Additions(IReadOnlyCollection<string> recorded, IEnumerable<string> now) => [.. now.Except(recorded)];

    public static bool IsGrainInterface(Type type) =>
        type.IsInterface && type != typeof(IAddressable) && typeof(IAddressable).IsAssignableFrom(type);

    private static bool IsSerialized(Type type) => type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false);

    private static uint? IdOf(MemberInfo member) => member.GetCustomAttribute<IdAttribute>(inherit: false)?.Id;

    private static string? AliasOf(MemberInfo member) => member.GetCustomAttribute<AliasAttribute>(inherit: false)?.Alias;

    private static void Add(SortedSet<string> lines, Type type, IEnumerable<(string What, string Value)> facts)
    {
        foreach ((string what, string value) in facts) lines.Add($"{Name(type)} {what}{Is}{value}");
    }

    private static IEnumerable<(string, string)> MembersOf(Type type) =>
        type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Where(m => IdOf(m) is not null)
            .Select(m => ($"{IdOf(m):D3}", Name(m is PropertyInfo property ? property.PropertyType : ((FieldInfo)m).FieldType)));

    private static IEnumerable<(string, string)> ValuesOf(Type type) =>
        Enum.GetNames(type).Select(n =>
            (Convert.ToInt64(Enum.Parse(type, n), CultureInfo.InvariantCulture).ToString("D3", CultureInfo.InvariantCulture), n));

    private static string Call(MethodInfo method) =>
        $"({string.Join(", ", method.GetParameters().Select(p => Name(p.ParameterType)))}) {Name(method.ReturnType)}";

    private static string Name(Type type) =>
        type.IsArray ? $"{Name(type.GetElementType()!)}[]"
        : type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(Name))}>"
        : AliasOf(type) ?? type.Name;

    private static string Subject(string line) => line[..line.IndexOf(Is, StringComparison.Ordinal)];
}
