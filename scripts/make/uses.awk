# uses.awk: reads core/FLOORS, and prints FOLDER=:LOWER:LOWER... for each folder
# that has C files, with all the folders that it needs to link.
BEGIN { FS = "|" }

sub(/^folder +/, "") {
    top = $1
    sub(/ +$/, "", top)
    order[++count] = top
    used = split($2, direct, " ")
    for (i = 1; i <= used; i++)
        for (j = 1; j < count; j++)
            if (order[j] == direct[i] || needs[direct[i], order[j]])
                needs[top, order[j]] = 1
    lower = ""
    for (j = 1; j < count; j++)
        if (needs[top, order[j]])
            lower = lower parts[order[j]]
    subs = split($3, names, " ")
    for (i = 1; i <= subs || i == 1; i++) {
        folder = subs ? top "/" names[i] : top
        print folder "=" lower parts[top]
        parts[top] = parts[top] ":" folder
    }
}
